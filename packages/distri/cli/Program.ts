export * from "@distri/cli/terminal/Program"
