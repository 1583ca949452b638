/** Describes the routes as an OpenAPI 3.1 document, and serves it with a self-contained HTML page. */
import { withIsoDates } from "@distri/rpc/codec/json/isoDates"
import * as Effect from "effect/Effect"
import * as HttpApi from "effect/http-api/HttpApi"
import * as HttpApiScalar from "effect/http-api/HttpApiScalar"
import * as OpenApi from "effect/http-api/OpenApi"
import * as HttpRouter from "effect/http/HttpRouter"
import * as JsonSchema from "effect/JsonSchema"
import * as Record from "effect/Record"
import * as Schema from "effect/Schema"
import { STATUS_CODES } from "node:http"
import type { ErrorFormat, GatewayOptions } from "../GatewayOptions.ts"
import { bytesType, jsonType } from "../http/exchange.ts"
import { stringParameter } from "../http/parameters.ts"
import { problemMediaType } from "../http/problem.ts"
import type { ApiRoute, Content, ParameterSchemas, Route } from "../http/route.ts"

/** The document and the page are built on first request, because the page's script alone is 5 MB. */
export const openApiRoutes = Effect.fnUntraced(function* (
  routes: ReadonlyArray<ApiRoute>,
  options: GatewayOptions,
  basePath: string
): Effect.fn.Return<ReadonlyArray<Route>> {
  if (options.docs === false) return []
  const document = yield* cacheUninterruptibly(Effect.sync(() => buildDocument(routes, options)))
  // The viewer resolves the URL of a server against the origin, not against its page.
  const servers = [{ url: basePath || "/" }]
  const page = yield* cacheUninterruptibly(
    Effect.flatMap(document, (json) => renderPage({ ...json, servers }))
  )
  return [
    {
      method: "GET",
      path: "/openapi.json",
      handle: (exchange) =>
        Effect.flatMap(document, (json) => exchange.sendJson(JSON.stringify(json)))
    },
    {
      method: "GET",
      path: "/docs",
      handle: (exchange) =>
        Effect.flatMap(page, (html) =>
          exchange.send(200, "text/html; charset=utf-8", html, pageHeaders)
        )
    }
  ]
})

/** Uninterruptible, so that one client's disconnect does not fail other requests for the value. */
const cacheUninterruptibly = <A>(effect: Effect.Effect<A>) =>
  Effect.map(Effect.cached(effect), Effect.uninterruptible)

const pageHeaders = {
  "content-security-policy":
    "default-src 'self' 'unsafe-inline' data: blob:; frame-ancestors 'none'"
}

/** The options of Scalar, the OpenAPI viewer. */
const scalarOptions = {
  withDefaultFonts: false,
  agent: { disabled: true },
  mcp: { disabled: true },
  showDeveloperTools: "never",
  hideClientButton: true,
  telemetry: false,
  favicon: "data:,",
  defaultOpenAllTags: true
}

/** Effect bundles the Scalar page, but only as a route, so this calls that route in memory. */
const renderPage = (document: object) =>
  Effect.promise(async () => {
    const api = HttpApi.make("gateway").annotate(OpenApi.Transform, () => document)
    const app = HttpRouter.toWebHandler(HttpApiScalar.layer(api, { scalar: scalarOptions }), {
      disableLogger: true
    })
    const response = await app.handler(new Request("http://localhost/docs"))
    return new Uint8Array(await response.arrayBuffer().finally(app.dispose))
  })

const problemFields = {
  title: Schema.String,
  status: Schema.Int,
  code: stringParameter("The name of the error, for programs."),
  detail: stringParameter("The cause and the remedy, for people."),
  issues: Schema.optionalKey(
    Schema.Array(
      Schema.Struct({
        path: Schema.Array(Schema.Union([Schema.String, Schema.Int])),
        message: Schema.String
      })
    ).annotate({ description: "The fields of the payload that do not fit its schema." })
  )
}
const ProblemDetails = Schema.Struct(problemFields).annotate({ identifier: "Problem" })

const problem: Content = { type: problemMediaType }
const retryAfter = { description: "In seconds.", schema: { type: "integer" } }

const buildDocument = (routes: ReadonlyArray<ApiRoute>, options: GatewayOptions) => {
  const { authenticate, docs, errors = {} } = options
  const hasAuth = typeof authenticate === "function"
  const schemas = new SchemaTable()
  const paths: Record<string, Record<string, object>> = {}
  for (const route of routes) {
    const hasLogin = hasAuth && route.permissions !== undefined
    const { body, path, query, responses } = route.operation
    const refusals = {
      ...((body ?? path ?? query) && { [errors.invalidStatus ?? 400]: problem }),
      ...(hasLogin && { 401: problem })
    }
    const operation = { ...route.operation, responses: { ...refusals, ...responses } }
    ;(paths[route.path] ??= {})[route.method.toLowerCase()] = {
      ...describeOperation({ ...route, operation }, errors, schemas),
      // An empty requirement makes the login optional.
      security: hasLogin ? [{ bearer: [] }, ...(route.admitsGuests ? [{}] : [])] : []
    }
  }
  return {
    openapi: "3.1.0",
    info: { title: "Distri gateway", version: "1", ...docs },
    // Relative to this document, so it holds under any path prefix.
    servers: [{ url: "." }],
    tags: Array.from(new Set(routes.map(({ operation }) => operation.tag)), (name) => ({ name })),
    paths,
    components: {
      schemas: schemas.compile(),
      securitySchemes: hasAuth ? { bearer: { type: "http", scheme: "bearer" } } : {}
    }
  }
}

const describeOperation = (
  { operation, path }: ApiRoute,
  errors: ErrorFormat,
  schemas: SchemaTable
) => {
  const { body, headers = {}, id, query = {}, required = [], responses, summary, tag } = operation
  const describeParameters = (location: string, byName: ParameterSchemas) =>
    Object.entries(byName).map(([name, schema]) => ({
      name,
      in: location,
      required: location === "path" || (location === "query" && required.includes(name)),
      schema: schemas.add(schema)
    }))
  const jsonSchemaOf = ({ schema, type }: Content) => {
    if (!schema && type === problemMediaType) return schemas.add(ProblemDetails)
    if (!schema)
      return { type: "string", ...((type === bytesType || type === "*/*") && { format: "binary" }) }
    if (type !== problemMediaType) return schemas.add(schema)
    // For a problem, `schema` describes only its `error` field.
    return schemas.add(Schema.Struct({ ...problemFields, error: Schema.optionalKey(schema) }))
  }
  const describeContent = (content: Content) =>
    content.type === problemMediaType && errors.format
      ? { [jsonType]: { schema: schemas.add(errors.schema ?? Schema.Json) } }
      : { [content.type]: { schema: jsonSchemaOf(content) } }
  return {
    operationId: id,
    tags: [tag],
    summary,
    parameters: [
      ...describeParameters(
        "path",
        operation.path ?? (path.endsWith("{id}") ? { id: Schema.String } : {})
      ),
      ...describeParameters("query", query),
      ...describeParameters("header", headers)
    ],
    ...(body && {
      requestBody: {
        required: true,
        content: {
          ...describeContent(body),
          ...(operation.otherBody && describeContent(operation.otherBody))
        }
      }
    }),
    responses: {
      ...Record.map(responses as Record<string, Content | undefined>, (response, status) => ({
        description: STATUS_CODES[status] ?? "Error",
        ...(status === "429" && { headers: { "Retry-After": retryAfter } }),
        ...(response && { content: describeContent(response) })
      })),
      default: { description: "Error", content: describeContent(problem) }
    }
  }
}

/** Converts all schemas in one pass, so that they share named definitions, and equal names do not collide. */
class SchemaTable {
  readonly #schemas: Array<Schema.Top> = []
  readonly #placeholders: Array<object> = []

  /** Returns a placeholder that `compile` fills with the JSON Schema. */
  add(schema: Schema.Top): object {
    const placeholder = {}
    this.#schemas.push(withIsoDates(Schema.toCodecJson(schema)))
    this.#placeholders.push(placeholder)
    return placeholder
  }

  /** Fills the placeholders, and returns the named definitions that they refer to. */
  compile(): JsonSchema.Definitions {
    // A struct, because the schema of a parameter may be that of an optional key.
    const { schema, ...document } = Schema.toJsonSchemaDocument(
      Schema.Struct({ ...this.#schemas } as {}),
      {
        onExcessProperty: "error"
      }
    )
    const { definitions, schemas } = JsonSchema.toMultiDocumentOpenApi3_1({
      ...document,
      schemas: Object.values(schema["properties"] as object) as [JsonSchema.JsonSchema]
    })
    this.#placeholders.forEach((placeholder, index) => Object.assign(placeholder, schemas[index]))
    return definitions
  }
}
