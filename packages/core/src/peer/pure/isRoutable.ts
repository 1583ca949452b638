/** Filters the addresses that another peer advertises, against server-side request forgery (SSRF). */

/** Dotted decimal, except 0.x, 127.x and 169.254.x. Leading zeros are rejected: they can mean octal. */
const routableIpv4 = /^(?!127\.|169\.254\.)[1-9]\d{0,2}(\.(0|[1-9]\d{0,2})){3}:/
/** Global unicast (2000::/3) and unique local (fc00::/7) addresses. */
const routableIpv6 = /^\[([23][\da-f]|f[cd])[\da-f]{2}:/

/**
 * Whether an advertised address (`host:port`) may be dialled. Loopback, unspecified and link-local addresses
 * would point to this peer's own machine or link, and a host name could resolve to any of them. Private
 * ranges are allowed, so that peers on one LAN can connect.
 */
export const isRoutable = (address: string): boolean =>
  routableIpv4.test(address) || routableIpv6.test(address)
