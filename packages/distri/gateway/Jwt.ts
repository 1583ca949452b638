export * from "@distri/gateway/Jwt"
