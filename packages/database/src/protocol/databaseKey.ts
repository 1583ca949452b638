/**
 * The key of the service `Database`, for code that uses a node's database if there is one, and must not load it.
 * Effect prints this key when the service is missing, so the key includes the remedy.
 */
export const databaseKey =
  "@distri/core/database/Database, which CloudNode.layer(services, { listen }) provides"
