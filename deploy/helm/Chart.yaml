apiVersion: v2
name: shortline
description: "Which store near me has the shortest line? The nodes of one region."
type: application
version: 0.1.0
kubeVersion: ">=1.30.0-0" # for the sleep action of preStop
home: https://github.com/shortline/shortline
