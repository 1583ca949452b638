export * from "@distri/cluster"
