export * from "@distri/jetstream"
