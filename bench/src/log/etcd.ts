/**
 * Runs a three-node etcd cluster for the write benchmarks. Needs Debian's `etcd-server`.
 *
 * The client speaks gRPC to the leader directly over one node:http2 connection, because both etcd's JSON
 * gateway and npm's gRPC library are slower. With memory storage, etcd's files are on a RAM disk.
 */
import { freePorts } from "@distri/harness/ports"
import { once } from "node:events"
import { type ClientHttp2Session, connect as connectHttp2 } from "node:http2"
import type { Contender } from "../Benchmark.ts"
import { loopPromise } from "../closedLoop.ts"
import * as Programs from "../programs.ts"
import { storageOf } from "./storage.ts"
import { makeKeyGenerator, value as writtenValue, withCountCheck } from "./writes.ts"

/** The storage, memory or disk, is a query parameter of the URL by which this module was imported. */
export const serve = () => serveWithStorage(storageOf(import.meta.url))

/** Resolves with the port of the leader. */
export const serveWithStorage = async (storage: Programs.Storage): Promise<number> => {
  const ports = await freePorts(6)
  const nodes = [0, 1, 2].map((index) => ({
    name: `node-${index}`,
    clientPort: ports[index]!,
    // etcd calls the other members of its cluster peers.
    peerUrl: `http://127.0.0.1:${ports[index + 3]}`
  }))
  const initialCluster = nodes.map(({ name, peerUrl }) => `${name}=${peerUrl}`).join(",")
  for (const { clientPort, name, peerUrl } of nodes) {
    const options = {
      name,
      "data-dir": Programs.makeTempFolder("etcd", storage),
      "listen-client-urls": `http://127.0.0.1:${clientPort}`,
      "advertise-client-urls": `http://127.0.0.1:${clientPort}`,
      "listen-peer-urls": peerUrl,
      "initial-advertise-peer-urls": peerUrl,
      "initial-cluster": initialCluster,
      "log-level": "error",
      // By default etcd stops accepting writes at 2 GB.
      "quota-backend-bytes": String(8 * 1024 ** 3)
    }
    const args = Object.entries(options).map(([flag, setting]) => `--${flag}=${setting}`)
    await Programs.start("etcd", args, { name, installHint: "apt-get install etcd-server" })
  }
  return Programs.awaitServer("a leader of etcd", () => findLeaderPort(ports.slice(0, 3)))
}

export const version = () => Programs.versionOf("etcd")

export const connect: Contender["connect"] = async (port) => {
  const session = await openSession(port)
  const nextKey = makeKeyGenerator()
  const countKeys = async () => {
    // In etcd, the range from "\0" to "\0" means all keys.
    const zeroByte = Buffer.from("\0").toString("base64")
    const body = { key: zeroByte, range_end: zeroByte, count_only: true }
    const { count = 0 } = (await callJsonGateway(port, "kv/range", body)) as {
      readonly count?: string
    }
    return Number(count)
  }
  const loop = loopPromise(() => put(session, nextKey(), writtenValue))
  return withCountCheck(loop, { count: countKeys, leader: () => leaderSeenBy(port) })
}

export const openSession = async (port: number): Promise<ClientHttp2Session> => {
  const session = connectHttp2(`http://127.0.0.1:${port}`)
  await once(session, "connect")
  return session
}

const findLeaderPort = async (ports: ReadonlyArray<number>): Promise<number | undefined> => {
  for (const port of ports) {
    const { header, leader } = (await callJsonGateway(port, "maintenance/status")) as Status
    if (header !== undefined && leader === header.member_id) return port
  }
  return undefined
}

/** The leader's name, according to the node at `port`. */
const leaderSeenBy = async (port: number): Promise<string | undefined> => {
  const { leader } = (await callJsonGateway(port, "maintenance/status")) as Status
  const { members } = (await callJsonGateway(port, "cluster/member/list")) as MemberList
  return members.find(({ ID }) => ID === leader)?.name
}

interface MemberList {
  readonly members: ReadonlyArray<{ readonly ID: string; readonly name: string }>
}

interface Status {
  readonly header?: { readonly member_id: string }
  readonly leader?: string
}

const callJsonGateway = async (port: number, path: string, body: object = {}): Promise<unknown> => {
  const url = `http://127.0.0.1:${port}/v3/${path}`
  const response = await fetch(url, { method: "POST", body: JSON.stringify(body) })
  return response.json()
}

export const put = (session: ClientHttp2Session, key: string, value: string): Promise<Buffer> =>
  call(session, "Put", Buffer.concat([encodeField(1, key), encodeField(2, value)]))

/** A linearizable read, as is etcd's default. Fails if there is no such key. */
export const get = async (session: ClientHttp2Session, key: string): Promise<string> => {
  // Field 2 of a RangeResponse is `kvs`, and field 5 of a KeyValue is `value`.
  const keyValue = decodeField(await call(session, "Range", encodeField(1, key)), 2)
  return decodeField(keyValue, 5).toString()
}

/** A gRPC message starts with a compression flag and a 32-bit length. */
const prefixBytes = 5

/** Makes a unary gRPC call to etcd's KV service. */
const call = (session: ClientHttp2Session, method: string, message: Buffer) =>
  new Promise<Buffer>((resolve, reject) => {
    const stream = session.request({
      ":method": "POST",
      ":path": `/etcdserverpb.KV/${method}`,
      "content-type": "application/grpc",
      te: "trailers"
    })
    let status: unknown
    const reply: Array<Buffer> = []
    // An error response without a body has its status among the headers.
    stream.on("response", (headers) => (status = headers["grpc-status"]))
    stream.on("trailers", (trailers) => (status = trailers["grpc-status"]))
    stream.on("data", (chunk: Buffer) => reply.push(chunk))
    stream.on("error", reject)
    stream.on("end", () => {
      if (status === "0") resolve(Buffer.concat(reply).subarray(prefixBytes))
      else reject(new Error(`etcd answered with gRPC status ${String(status)}`))
    })
    const prefix = Buffer.alloc(prefixBytes)
    prefix.writeUInt32BE(message.length, 1)
    stream.end(Buffer.concat([prefix, message]))
  })

/** Encodes a protobuf string field of less than 16 KiB. */
const encodeField = (fieldNumber: number, text: string): Buffer => {
  const bytes = Buffer.from(text)
  const { length } = bytes
  const tag = (fieldNumber << 3) | 2 // wire type 2: length-delimited
  const lengthVarint = length < 128 ? [length] : [(length & 127) | 128, length >> 7]
  return Buffer.concat([Buffer.from([tag, ...lengthVarint]), bytes])
}

/** Returns the first field with this number. Supports only the varint and length-delimited wire types. */
const decodeField = (message: Buffer, fieldNumber: number): Buffer => {
  let offset = 0
  const readVarint = () => {
    let value = 0
    for (let scale = 1; ; scale *= 128) {
      const byte = message.readUInt8(offset++)
      value += (byte & 127) * scale
      if (byte < 128) return value
    }
  }
  while (offset < message.length) {
    const tag = readVarint()
    const valueOrLength = readVarint()
    const isVarint = (tag & 7) === 0
    if (isVarint) continue
    if (tag >> 3 === fieldNumber) return message.subarray(offset, offset + valueOrLength)
    offset += valueOrLength
  }
  throw new Error(`etcd answered without field ${fieldNumber}`)
}
