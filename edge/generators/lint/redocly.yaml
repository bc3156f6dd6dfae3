extends: [recommended-strict]
telemetry: "off"
rules:
  no-invalid-parameter-examples: error
  no-invalid-schema-examples: error
  # Both warn of the WebSocket: it answers 101, and only an extension can name its messages.
  operation-2xx-response: warn
  no-unused-components: warn
