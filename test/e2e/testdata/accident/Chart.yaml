apiVersion: v2
name: app
version: 1.0.0
description: An application with a bit of everything. All names begin with the release's name.
