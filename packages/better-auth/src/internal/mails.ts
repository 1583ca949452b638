/** Words better-auth's mails, and hands them to the program (AC27). */
import type { BetterAuthOptions } from "better-auth"
import type { OrganizationOptions } from "better-auth/plugins/organization"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as FiberSet from "effect/FiberSet"
import type { Mail } from "../BetterAuth.ts"
import { run } from "./promises.ts"
import type { Settings } from "./settings.ts"

export class Outbox extends Context.Service<Outbox, (mail: Mail) => Effect.Effect<unknown>>()(
  "@distri/better-auth/Outbox"
) {}

/** No request waits for its mail, since that time would tell whether an address has an account. */
export const makeOutbox = Effect.fnUntraced(function* ({ isDev, options }: Settings) {
  const sending = yield* FiberSet.make()
  yield* Effect.addFinalizer(() => Effect.timeoutOption(FiberSet.awaitEmpty(sending), "5 seconds"))
  const deliver = (mail: Mail): Effect.Effect<unknown, unknown> => {
    if (isDev) return Effect.logInfo(`mail to ${mail.to}: ${mail.subject}\n${mail.text}`)
    if (options.mail === undefined) return Effect.fail("BetterAuth.make lacks the option mail")
    const sent = options.mail(mail)
    return Effect.isEffect(sent) ? (sent as never) : Effect.promise(async () => sent)
  }
  return Outbox.of((mail) =>
    Effect.suspend(() => deliver(mail)).pipe(
      Effect.onError((cause) =>
        Effect.logError(`a mail of the kind ${mail.kind} was not sent`, cause)
      ),
      FiberSet.run(sending, { startImmediately: true })
    )
  )
})

export const send = (mail: Mail): Promise<void> =>
  run(Effect.asVoid(Outbox.use((post) => post(mail))))

const sendLink = (kind: Mail["kind"], to: string, subject: string, url: string) =>
  send({
    kind,
    to,
    subject,
    url,
    text: `${subject}:\n\n${url}\n\nIf you did not expect this mail, ignore it.`
  })

export const senders = {
  emailAndPassword: {
    enabled: false,
    sendResetPassword: ({ url, user }) => sendLink("reset", user.email, "Reset your password", url)
  },
  emailVerification: {
    sendVerificationEmail: ({ url, user }) =>
      sendLink("verify", user.email, "Verify your address", url)
  }
} satisfies BetterAuthOptions

/** The plugin is made before, and reads its options at each invitation. */
export const addInvitations = ({ options, origin }: Settings): void => {
  const given: OrganizationOptions =
    options.plugins?.find(({ id }) => id === "organization")?.options ?? {}
  given.sendInvitationEmail ??= ({ email, id, organization }, request) => {
    const url = `${origin ?? (request ? new URL(request.url).origin : "")}/?invitation=${id}`
    return sendLink("invitation", email, `Join ${organization.name.replaceAll(/\s+/g, " ")}`, url)
  }
}
