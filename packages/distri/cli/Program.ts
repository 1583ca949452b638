export * from "@distri/cli/Program"
