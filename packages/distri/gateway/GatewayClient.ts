export * from "@distri/gateway/GatewayClient"
