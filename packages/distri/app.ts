export * from "@distri/app"
