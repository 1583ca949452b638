/** The public API of `@distri/gateway` on Node.js. Browsers import `@distri/gateway/GatewayClient`. */
export { Gateway } from "./Gateway.ts"
export type {
  Credentials,
  ErrorFormat,
  GatewayHandler,
  GatewayLimits,
  GatewayOptions,
  Issue,
  MountedGateway,
  Permission,
  ProblemDetails,
  User
} from "./GatewayOptions.ts"
