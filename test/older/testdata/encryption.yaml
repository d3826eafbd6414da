# The old name of EncryptionConfiguration, which API servers still accept.
apiVersion: v1
kind: EncryptionConfig
resources:
- resources: [secrets]
  providers:
  - aescbc: {keys: [{name: key1, secret: MDEyMzQ1Njc4OWFiY2RlZg==}]}
  - identity: {}
