export * from "@distri/node/S3"
