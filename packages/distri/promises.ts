export * from "@distri/promises"
