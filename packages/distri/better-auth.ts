export * from "@distri/better-auth"
