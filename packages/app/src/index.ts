/** The public API of `@distri/app`. */
export * as App from "./App.ts"
