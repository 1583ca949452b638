const ipv4 = /^(?!127\.|169\.254\.)[1-9]\d{0,2}(\.(0|[1-9]\d{0,2})){3}:/
/** Global and unique local. */
const ipv6 = /^\[([23][\da-f]|f[cd])[\da-f]{2}:/

/**
 * Whether an address that another peer names may be dialled. Loopback, unspecified and link-local addresses
 * mean something else here than there, and a host name could lead to any of them.
 */
export const isRoutable = (address: string): boolean => ipv4.test(address) || ipv6.test(address)
