export * from "@distri/image"
