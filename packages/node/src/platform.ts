/**
 * Provides all Node.js platform services except the transport: disk, load, uptime, cryptography, and the
 * handling of unhandled promise rejections. It also detects a write without `yield*`,
 * and a query that reads the time or random numbers.
 */
import { Deployment } from "@distri/core/cloud/options/Deployment"
import * as DroppedWrites from "@distri/functions/DroppedWrites"
import type { Load } from "@distri/rpc/base/Load"
import type { Disk } from "@distri/log/storage/Disk"
import type { Cryptography } from "@distri/core/peer/PeerPlatform"
import type { Transport } from "@distri/rpc/transport/Transport"
import { Uptime } from "@distri/rpc/base/Uptime"
import * as Aead from "effect/crypto/Aead"
import * as Digest from "effect/crypto/Digest"
import * as Kdf from "effect/crypto/Kdf"
import * as KeyAgreement from "effect/crypto/KeyAgreement"
import * as SecureRandom from "effect/crypto/SecureRandom"
import * as Signature from "effect/crypto/Signature"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import { readFileSync } from "node:fs"
import * as os from "node:os"
import * as NodeDisk from "./NodeDisk.ts"
import * as NodeLoad from "./NodeLoad.ts"
import { warnOfImpureQueries } from "./impureQueries.ts"
import { Environment } from "./machine.ts"
import * as Rejections from "./process/rejections.ts"

/** Omits `Uptime`, which has a default and so is never a requirement. */
export type Platform = Transport | Disk | Load | Cryptography | Digest.Digest

/** Test runners set `NODE_ENV`. */
const deployment = Layer.effect(
  Deployment,
  Effect.map(Environment, ({ DISTRI_DATA, NODE_ENV }) => ({
    allowsMemory: DISTRI_DATA?.trim() === ":memory:" || NODE_ENV === "test"
  }))
)

export const PlatformWithoutTransport: Layer.Layer<Exclude<Platform, Transport>> = Layer.mergeAll(
  NodeDisk.layer,
  NodeLoad.layer,
  Aead.layerWebCrypto,
  Digest.layerWebCrypto,
  Kdf.layerWebCrypto,
  KeyAgreement.layerWebCrypto,
  Signature.layerWebCrypto,
  Rejections.layer,
  DroppedWrites.layer((path) => readFileSync(path, "utf8")),
  warnOfImpureQueries,
  deployment,
  Layer.succeed(Uptime, () => os.uptime() * 1000)
).pipe(Layer.provideMerge(SecureRandom.layerWebCrypto))
