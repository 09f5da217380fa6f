apiVersion: v2
name: weft
description: A server for multiplayer canvases. Nodes share rooms through Redis, so rooms stay available during a rolling restart.
type: application
version: 0.11.0
appVersion: v0.11.0
kubeVersion: ">=1.30.0-0"
home: https://github.com/weftsync/weft
sources:
  - https://github.com/weftsync/weft
keywords:
  - websocket
  - multiplayer
  - canvas
maintainers:
  - name: The Weft authors
    url: https://github.com/weftsync/weft
annotations:
  artifacthub.io/license: Apache-2.0
