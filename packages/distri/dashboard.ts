export * from "@distri/dashboard"
