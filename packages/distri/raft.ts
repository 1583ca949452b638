export * from "@distri/raft"
