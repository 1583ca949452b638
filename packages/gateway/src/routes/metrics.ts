/** Serves `/metrics`: to a scraper's token, and unless the nodes have users also to a login (AC12). */
import * as Prometheus from "@distri/features/monitoring/Prometheus"
import * as Effect from "effect/Effect"
import { hash, timingSafeEqual } from "node:crypto"
import type { GatewayOptions } from "../GatewayOptions.ts"
import { Problem } from "../http/problem.ts"
import type { ApiRoute } from "../http/route.ts"
import type { NodeGate } from "../nodeGate.ts"

const tokenLengthMin = 16

const needsToken = new Problem(
  401,
  "/metrics is for a scraper; give the gateway a token in DISTRI_METRICS_TOKEN, and send it as Authorization: Bearer",
  { headers: { "www-authenticate": "Bearer" } }
)

const digestOf = (text: string) => hash("sha256", text, "buffer")

export const metricsRoute = (gate: NodeGate, { metricsToken }: GatewayOptions): ApiRoute => {
  const { DISTRI_METRICS_TOKEN, DISTRI_UNDER_DEV } = process.env
  const token = (metricsToken ?? DISTRI_METRICS_TOKEN)?.trim() || undefined
  if (token !== undefined && token.length < tokenLengthMin)
    throw new TypeError(
      `the token for /metrics needs at least ${tokenLengthMin} characters; make one with: openssl rand -hex 32`
    )
  const isToken = (header = "") =>
    token !== undefined &&
    timingSafeEqual(digestOf(header.replace(/^bearer +/i, "")), digestOf(token))
  return {
    method: "GET",
    path: "/metrics",
    permissions: [{ action: "monitor", name: "metrics" }],
    admitsWithoutLogin: (exchange) => {
      if (isToken(exchange.header("authorization"))) return Effect.succeed(true)
      return Effect.flatMap(gate.isClosed, (isClosed) =>
        isClosed && !DISTRI_UNDER_DEV ? Effect.fail(needsToken) : Effect.succeed(isClosed)
      )
    },
    handle: (exchange) =>
      Effect.flatMap(Prometheus.text, (text) => exchange.send(200, Prometheus.contentType, text)),
    operation: {
      id: "metrics",
      tag: "monitoring",
      summary: "The metrics of this process, for Prometheus",
      responses: { 200: { type: "text/plain" } }
    }
  }
}
