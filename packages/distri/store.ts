export * from "@distri/store"
