/** The public API of `@distri/better-auth`. */
export * as BetterAuth from "./BetterAuth.ts"
