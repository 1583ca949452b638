export * from "@distri/core"
