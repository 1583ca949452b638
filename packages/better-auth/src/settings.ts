/** Checks the arguments of `BetterAuth.make`, and reads the environment (AC26). */
import * as Checked from "@distri/rpc/base/Options"
import * as User from "@distri/rpc/service/User"
import * as DistriNode from "@distri/node/DistriNode"
import { unshared } from "@distri/rpc/codec/values/unshared"
import * as Record from "effect/Record"
import * as Result from "effect/Result"
import * as Schema from "effect/Schema"
import * as SchemaAST from "effect/SchemaAST"
import { createHmac } from "node:crypto"
import type { Login, Options } from "./BetterAuth.ts"
import * as Models from "./models.ts"
import * as Secrets from "./secrets.ts"
import * as Services from "./services.ts"

export type Settings = ReturnType<typeof make>

export const make = (user: User.Any, options: Options) => {
  if (!User.isUser(user) || options === undefined)
    throw new TypeError("BetterAuth.make takes a user and options: BetterAuth.make(Me, { ... })")
  checkOptions(options)
  Checked.throwIfIssue(issueOf(options))
  const models = Models.make(options)
  const { BETTER_AUTH_URL, DISTRI_UNDER_DEV, NODE_ENV } = process.env
  const url = (!DISTRI_UNDER_DEV && options.baseURL) || BETTER_AUTH_URL
  // A script that imports only the collections needs no secret.
  const secrets = Result.try(() => Secrets.of(options, options.secret ?? defaultSecret()))
  const requiresEmail = isRequired(typesOf(user).get("email"))
  const decodeUser = decoderOf(user, models["user"]!, requiresEmail)
  const encodeUser = Schema.encodeSync(Schema.toCodecJson(user.schema))
  return {
    user,
    options,
    models,
    services: Services.make(user.trust),
    decodeUser,
    /** What a gateway sends along with a call, for the JSON of `Identify`. */
    passedOn: (json: string) => encodeUser(decodeUser(json)),
    userFields: [...typesOf(user).keys()],
    /** Then only a user with a verified address can call a service (AC50). */
    requiresEmail,
    isDev: Boolean(DISTRI_UNDER_DEV),
    isTest: NODE_ENV === "test",
    origin: url ? originOf(url) : undefined,
    path: options.basePath ?? "/api/auth",
    sendsMail: options.mail !== undefined || hasSender(options),
    /** Throws if `DISTRI_SECRET` is missing. A node and a gateway call this when they start. */
    secrets: () => Result.getOrThrow(secrets)
  }
}

/** Derived, so that no token of `Jwt.make` passes for one of better-auth. Every cookie depends on this form. */
const defaultSecret = () =>
  createHmac("sha256", DistriNode.secret()).update("better-auth").digest("base64url")

const checkOptions = Checked.checker<Options>(
  "BetterAuth.make",
  {
    mail: Checked.callback,
    baseURL: Checked.text,
    basePath: (value) => /^(?:\/[\w-]+)+$/.test(String(value)) || `a path like "/api/auth"`,
    secret: (value) =>
      (typeof value === "string" && value.length >= 32) || "at least 32 random characters",
    plugins: Checked.list,
    account: true,
    advanced: true,
    appName: true,
    databaseHooks: true,
    disabledPaths: true,
    emailAndPassword: true,
    emailVerification: true,
    experimental: true,
    hooks: true,
    logger: true,
    onAPIError: true,
    rateLimit: true,
    secrets: true,
    session: true,
    socialProviders: true,
    trustedOrigins: true,
    user: true,
    verification: true
  },
  {
    synonyms: {
      database: "the accounts are kept in the collections of the cloud",
      secondaryStorage: "a session must be in its collection, or a logout could not end its calls",
      telemetry: "it is always off",
      email: "mail",
      sendMail: "mail"
    }
  }
)

const issueOf = ({ advanced, emailAndPassword, plugins, rateLimit }: Options) => {
  if (emailAndPassword?.revokeSessionsOnPasswordReset === false)
    return "a new password always ends the other sessions; remove revokeSessionsOnPasswordReset"
  if (advanced?.database?.generateId === "serial")
    return `the id of a document is a string; remove generateId: "serial"`
  if (advanced?.ipAddress?.ipAddressHeaders ?? advanced?.ipAddress?.trustedProxies)
    return "the gateway finds the address of a visitor; use its options trustProxy and proxyHeader for advanced.ipAddress"
  if (rateLimit?.storage !== undefined)
    return "all nodes share their counts already; remove rateLimit.storage"
  return plugins?.some(({ id }) => id === "bearer")
    ? "bearer tokens work already, and only with their signature; remove the plugin bearer"
    : undefined
}

const typesOf = ({ schema }: User.Any) => {
  const ast = SchemaAST.toEncoded(schema.ast)
  const properties = ast._tag === "Objects" ? ast.propertySignatures : []
  return new Map(properties.map(({ name, type }) => [String(name), type]))
}

const isRequired = (type: SchemaAST.AST | undefined) =>
  type !== undefined && !SchemaAST.isOptional(type)

/** Refuses a schema that some user would not fit. better-auth has `null` for what is missing. */
const decoderOf = (user: User.Any, { fields }: Models.Model, requiresEmail: boolean) => {
  const types = typesOf(user)
  if (!types.has("sessionId"))
    throw new TypeError(
      "the user of BetterAuth.make needs its session: Schema.Struct({ id: Schema.String, sessionId: Schema.String })"
    )
  const known = ["id", "sessionId", "permissions", ...Object.keys(fields)]
  const nullable = new Set<string>()
  for (const [name, type] of types) {
    if (!known.includes(name))
      throw new TypeError(`better-auth's user has no field "${name}"; it has ${known.join(", ")}`)
    const { defaultValue, required = name !== "permissions" } = fields[name] ?? {}
    if (Schema.is(Schema.make(type))(null)) nullable.add(name)
    else if (!required && defaultValue === undefined && !SchemaAST.isOptional(type))
      throw new TypeError(
        `a user of better-auth may have no "${name}"; wrap its schema in Schema.optional`
      )
  }
  const decode = Schema.decodeSync(Schema.toCodecJson(unshared(user.schema)))
  const isKept = (value: unknown, name: string) => value !== null || nullable.has(name)
  return (json: string, options?: SchemaAST.ParseOptions) => {
    const given = { permissions: null, ...JSON.parse(json) }
    // Anybody can sign up with another person's address (AC50).
    if (given.emailVerified !== true) {
      if (requiresEmail) throw new Error(unverified)
      // Not null, which as a filter would match the documents without an address.
      delete given.email
    }
    return decode(Record.filter(given, isKept) as never, options) as Login
  }
}

const unverified =
  "its email address is not verified; log in again, and open the link in the email that you then get"

const originOf = (text: string) => {
  const url = URL.parse(text)
  if (url?.protocol.startsWith("http") && url.pathname === "/") return url.origin
  throw new TypeError(
    `baseURL or BETTER_AUTH_URL is "${text}"; write it like https://app.example.com, and a path as basePath`
  )
}

/** Whether the program gives a callback such as `sendMagicLink`. */
const hasSender = ({ emailAndPassword, emailVerification, plugins = [], user }: Options) =>
  [
    emailAndPassword,
    emailVerification,
    user?.changeEmail,
    user?.deleteUser,
    ...plugins.map(({ options }) => options)
  ]
    .flatMap((section) => Object.entries(section ?? {}))
    .some(([name, value]) => name.startsWith("send") && typeof value === "function")
