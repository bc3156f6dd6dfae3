extends: ["spectral:oas"]
rules:
  info-contact: "off" # whoever runs a node is its contact
  operation-success-response: info # the WebSocket answers 101
