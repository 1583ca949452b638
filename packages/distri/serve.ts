export * from "@distri/cli/serve"
