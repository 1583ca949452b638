export * from "@distri/postgres"
