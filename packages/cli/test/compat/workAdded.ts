export * from "./before.ts"
export * from "./workBefore.ts"
