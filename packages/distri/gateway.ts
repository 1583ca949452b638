export * from "@distri/gateway"
