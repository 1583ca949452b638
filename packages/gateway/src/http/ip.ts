/** Reads IP addresses and their ranges. */
import { BlockList, isIP, isIPv4, isIPv6 } from "node:net"

/** The rule of the option `trustProxy`. To trust everybody would let a visitor choose its address. */
export const trustRule = (value: unknown): true | string =>
  (Array.isArray(value) ? value.every(rangeOf) : Number.isInteger(value) && Number(value) >= 0) ||
  `the number of proxies in a row, or a list of their addresses, such as ["10.0.0.0/8", "::1"]`

/** Like `trustRule`, but it throws for an entry of a list, which the message of a rule cannot name. */
export const checkTrust = (value: unknown): true | string => {
  for (const entry of Array.isArray(value) ? value : [])
    if (!rangeOf(entry))
      throw new TypeError(
        `"${entry}" in the option trustProxy ${String(entry).endsWith("/0") ? "would let every visitor choose its address" : "is no address or range"}; write it like "127.0.0.1" or "10.0.0.0/8", or give the number of proxies`
      )
  return trustRule(value)
}

const rangeOf = (text: string) => {
  const [, ip = "", length] = /^([^/]*)(?:\/([1-9]\d*))?$/.exec(text) ?? []
  const bitsMax = isIPv4(ip) ? 32 : 128
  const bits = Number(length ?? bitsMax)
  return isIP(ip) && bits <= bitsMax ? ([ip, bits, familyOf(ip)] as const) : undefined
}

const familyOf = (ip: string) => (ip.includes(":") ? "ipv6" : "ipv4")

export const isAmong = (ranges: ReadonlyArray<string>) => {
  const list = new BlockList()
  for (const range of ranges) list.addSubnet(...rangeOf(range)!)
  return (ip: string) => ranges.length > 0 && list.check(ip, familyOf(ip))
}

/** Without its port, brackets and zone. */
export const ipIn = (entry = "") => {
  const ip = entry.trim().replace(/^(?:\[([^\]]*)\]|([\d.]+))(?::[\w.-]+)?$/, "$1$2")
  return isIP(ip) ? ip.split("%")[0]! : undefined
}

/** A visitor can choose the last 64 bits of an IPv6 address, unless it stands for one of IPv4. */
export const networkOf = (ip: string) => {
  if (!isIPv6(ip)) return ip
  const short = new URL(`http://[${ip}]`).hostname.slice(1, -1)
  const [head = [], tail = []] = short.split("::").map((part) => part.match(/\w+/g) ?? [])
  const groups = [...head, ...Array<string>(8 - head.length - tail.length).fill("0"), ...tail]
  if (!ipv4Prefixes.includes(groups.slice(0, 6).join(":")))
    return `${groups.slice(0, 4).join(":")}::/64`
  const words = groups.slice(6).map((group) => parseInt(group, 16))
  return words.flatMap((word) => [word >> 8, word & 255]).join(".")
}

/** Mapped addresses (RFC 4291, 2.5.5.2), and those of NAT64 (RFC 6052, 2.1). */
const ipv4Prefixes = ["0:0:0:0:0:ffff", "64:ff9b:0:0:0:0"]
