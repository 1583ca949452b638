export * from "@distri/simulation"
