export * from "@distri/node"
