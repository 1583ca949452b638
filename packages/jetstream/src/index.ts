/** Keeps the log of a Distri cloud on NATS JetStream. See `docs/operating/engines.md`. */
export * as JetStreamBackup from "./JetStreamBackup.ts"
export * as JetStreamLog from "./JetStreamLog.ts"
export { JetStreamError, type JetStreamOptions } from "./JetStreamOptions.ts"
