blank_issues_enabled: true
contact_links:
  - name: My cluster is down right now
    url: https://github.com/kubectl-etcd/kubectl-etcd/blob/main/docs/emergency.md
    about: Find the error text that you see, and the command for it.
  - name: Report a vulnerability
    url: https://github.com/kubectl-etcd/kubectl-etcd/security/advisories/new
    about: This report is private.
