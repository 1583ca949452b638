/**
 * Verifies an address only for whoever holds its account (AC53).
 *
 * A link or a code proves the mailbox, and anybody can have one sent there by signing up with that address. So its
 * request must also show the account: by a session, by a cookie from a sign-up or sign-in, or by the password.
 */
import type { BetterAuthPlugin, GenericEndpointContext as Request } from "better-auth"
import {
  APIError,
  createAuthEndpoint,
  createAuthMiddleware,
  getSessionFromCtx
} from "better-auth/api"
import { verifyJWT } from "better-auth/crypto"
import { unescape } from "node:querystring"
import { isFromProvider, provenHash } from "./promises.ts"
import { signedValue } from "./secrets.ts"

const cookieOf = ({ context }: Request) =>
  context.createAuthCookie("account_holder", { maxAge: 24 * 3600 })

const heldBy = async (request: Request) =>
  ((await request.getSignedCookie(cookieOf(request).name, request.context.secret)) || "").split(" ")

/** The cookie admits nobody. It names the last few users, because a repeated sign-up only pretends to make one. */
const rememberHolder = async (request: Request, userId: string) => {
  const { attributes, name } = cookieOf(request)
  const userIds = [...new Set([userId, ...(await heldBy(request))])].slice(0, 8)
  await request.setSignedCookie(name, userIds.join(" "), request.context.secret, attributes)
}

/** A hook does not yet have the cookie that the plugin `bearer` makes of a token. */
const sessionOf = (request: Request) => {
  const { internalAdapter, secret } = request.context
  const bearer = request.headers?.get("authorization")?.replace(/^bearer +/i, "")
  const token = bearer && signedValue([secret], unescape(bearer))
  return token ? internalAdapter.findSession(token) : getSessionFromCtx(request)
}

const isHolder = async (request: Request, userId: string) =>
  (await heldBy(request)).includes(userId) || (await sessionOf(request))?.user.id === userId

/** The user whose address the link would verify or change. better-auth itself answers any other link. */
const userOfLink = async ({ context: { internalAdapter, secret }, query }: Request) => {
  const link = await verifyJWT(String(query?.["token"]), secret)
  const user = link?.email && (await internalAdapter.findUserByEmail(link.email))?.user
  return user && (link.updateTo || !user.emailVerified) ? (user.id as string) : undefined
}

const refusal = () =>
  new APIError("FORBIDDEN", {
    code: "SIGN_IN_TO_VERIFY",
    message:
      "To verify the address, sign in on this device first, and send the cookies of that response"
  })

const askForPassword = (status: number, problem = "") =>
  new Response(
    `<!doctype html>
<html lang="en">
<meta name="viewport" content="width=device-width">
<title>Verify your address</title>
<body style="font: 1rem/1.5 system-ui; max-width: 26rem; margin: 4rem auto; padding: 0 1rem">
<h1>Verify your address</h1>
<p role="alert"><b>${problem}</b></p>
<form method="post">
<p><label>The password of your account<br><input name="password" type="password" autocomplete="current-password" required autofocus></label>
<button>Verify</button></p>
</form>
<p>If you sign in without a password, open this link in the browser in which you have done so.</p>
<p>If you did not create this account, close this page, or reset the password to take the account over.</p>`,
    {
      status,
      headers: {
        "content-type": "text/html; charset=utf-8",
        "content-security-policy": "frame-ancestors 'none'",
        "cache-control": "no-store"
      }
    }
  )

const checkLink = createAuthMiddleware(async (request) => {
  const userId = await userOfLink(request)
  if (userId === undefined || (await isHolder(request, userId))) return undefined
  if (request.request?.headers.get("accept")?.includes("text/html")) return askForPassword(403)
  throw refusal()
})

/** The page posts to the link itself. */
const verifyEmailWithPassword = createAuthEndpoint(
  "/verify-email",
  {
    method: "POST",
    metadata: { allowedMediaTypes: ["application/x-www-form-urlencoded", "application/json"] }
  },
  async (request) => {
    const userId = await userOfLink(request)
    if (userId !== undefined) {
      const { internalAdapter, password: hashing } = request.context
      const hash = (await internalAdapter.findAccounts(userId)).find((it) => it.password)?.password
      const password = String(Object(request.body).password)
      if (!hash || !(await hashing.verify({ hash, password })))
        return askForPassword(401, "That is not the password of this account.")
      await rememberHolder(request, userId)
    }
    throw request.redirect(`verify-email${new URL(request.request!.url).search}`)
  }
)

/** For a taken address, a sign-up only pretends, and the cookie names nobody. */
const afterSignUp = createAuthMiddleware(async (request) => {
  const { user } = Object(request.context.returned)
  if (user && !request.context.newSession) await rememberHolder(request, user.id)
})

/** For a right password that has got no session. */
const afterSignIn = createAuthMiddleware(async (request) => {
  const { adapter, internalAdapter, newSession } = request.context
  if (newSession || provenHash() === undefined) return
  const field = request.path.slice("/sign-in/".length)
  const where = [{ field, value: String(request.body[field]).toLowerCase() }]
  const user = await adapter.findOne<{ id: string }>({ model: "user", where })
  // A program may normalize usernames in another way, and then this is another user.
  const accounts = user ? await internalAdapter.findAccounts(user.id) : []
  if (accounts.some(({ password }) => password === provenHash()))
    await rememberHolder(request, user!.id)
})

const afterProvider = {
  after: async (account: { readonly userId: string } | null, request: Request | null) => {
    if (account && request && isFromProvider()) await rememberHolder(request, account.userId)
  }
}

/** Only after the code was accepted, or the refusal would tell who has an account. */
const checkCode = async (_: unknown, request: Request | null) => {
  if (request?.path !== "/email-otp/verify-email") return
  const found = await request.context.internalAdapter.findUserByEmail(request.body.email)
  if (found && !found.user.emailVerified && !(await isHolder(request, found.user.id)))
    throw refusal()
}

export const plugin: BetterAuthPlugin = {
  id: "distri-verification",
  endpoints: { verifyEmailWithPassword },
  hooks: {
    before: [
      {
        matcher: ({ method, path }) => path === "/verify-email" && method !== "POST",
        handler: checkLink
      }
    ],
    after: [
      { matcher: ({ path }) => path === "/sign-up/email", handler: afterSignUp },
      {
        matcher: ({ path = "" }) => /^\/sign-in\/(?:email|username)$/.test(path),
        handler: afterSignIn
      }
    ]
  },
  init: () => ({
    options: {
      databaseHooks: {
        account: { create: afterProvider, update: afterProvider },
        user: { update: { before: checkCode } }
      }
    }
  })
}
