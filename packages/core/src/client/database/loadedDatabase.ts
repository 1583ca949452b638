/** What `LazyClient` loads. Bundlers warn of a module that is imported both statically and dynamically. */
export { makeDatabase } from "./remoteDatabase.ts"
