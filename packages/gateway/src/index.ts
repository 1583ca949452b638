/** The public API of `@distri/gateway` on Node.js. Browsers import `@distri/gateway/GatewayClient`. */
export { Gateway } from "./Gateway.ts"
export type {
  Credentials,
  GatewayLimits,
  GatewayOptions,
  Permission,
  User
} from "./GatewayOptions.ts"
