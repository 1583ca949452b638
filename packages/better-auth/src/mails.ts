/** Words better-auth's mails, and puts them into the outbox (AC27). */
import type { BetterAuthOptions, BetterAuthPlugin } from "better-auth"
import type { OrganizationOptions } from "better-auth/plugins/organization"
import * as Effect from "effect/Effect"
import type { Mail } from "./BetterAuth.ts"
import { Outbox } from "./outbox.ts"
import { run } from "./promises.ts"
import type { Settings } from "./settings.ts"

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

const callbacks = {
  emailAndPassword: {
    enabled: false,
    sendResetPassword: ({ url, user }) => sendLink("reset", user.email, "Reset your password", url)
  },
  emailVerification: {
    sendVerificationEmail: ({ url, user }) =>
      sendLink("verify", user.email, "Verify your address", url)
  }
} satisfies BetterAuthOptions

/** As a plugin, they give way to those of the program and of its plugins, such as one that sends a code. */
export const senders: BetterAuthPlugin = {
  id: "distri-mails",
  init: () => ({ options: callbacks })
}

/** The plugin is made before, and reads its options at each invitation. */
export const addInvitations = ({ options, origin }: Settings): void => {
  const given: OrganizationOptions =
    options.plugins?.find(({ id }) => id === "organization")?.options ?? {}
  given.sendInvitationEmail ??= ({ email, id, organization }, request) => {
    const url = `${origin ?? (request ? new URL(request.url).origin : "")}/?invitation=${id}`
    return sendLink("invitation", email, `Join ${organization.name.replaceAll(/\s+/g, " ")}`, url)
  }
}
