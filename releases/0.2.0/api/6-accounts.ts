/** Accounts by better-auth, with its own client, and a page under `AccountProvider`. */
import { organizationClient } from "better-auth/client/plugins"
import { createAuthClient } from "better-auth/react"
import { Client, NotAuthorized } from "distri"
import { Gateway } from "distri/gateway"
import { FolderStorage } from "distri/node"
import { connect } from "distri/promises"
import { AccountProvider, usePages, usePresence, useUpload } from "distri/react"
import { TestCloud } from "distri/simulation"
import { Effect, Layer } from "effect"
import * as assert from "node:assert/strict"
import { createElement } from "react"
import { makeBrowser, render } from "./browser.ts"
import {
  address,
  Api,
  app,
  Attach,
  auth,
  Inbox,
  mails,
  Me,
  Open,
  url,
  Viewers,
  WhoAmI
} from "./desk.ts"
import { eventually, has, listen, run, temporaryFolder } from "./support.ts"

const password = "correct horse battery"

const mailTo = (email: string, kind: string) =>
  eventually(() => {
    const mail = mails.find((mail) => mail.to === email && mail.kind === kind)
    assert.ok(mail, `${email} has no mail of the kind ${kind}`)
    return mail
  })

/** Signs up, follows the link of the mail, and logs in. */
const signUp = async (name: string) => {
  const email = `${name}@example.com`
  const browser = makeBrowser(url)
  const client = createAuthClient({
    baseURL: url,
    plugins: [organizationClient()],
    fetchOptions: { customFetchImpl: browser.fetch }
  })
  has(await client.signUp.email({ name, email, password }), { error: null })
  has(await mailTo(email, "welcome"), { text: `Welcome, ${name}` })
  await browser.fetch((await mailTo(email, "verify")).url)

  let token = ""
  const onSuccess = ({ response }: { readonly response: Response }) => {
    token = response.headers.get("set-auth-token")!
  }
  has(await client.signIn.email({ email, password }, { onSuccess }), { error: null })
  return { browser, client, email, cloud: await connect({ url, token }) }
}

type Person = Awaited<ReturnType<typeof signUp>>

const anOrganisation = async (ada: Person, bob: Person) => {
  const created = await ada.client.organization.create({ name: "North", slug: "north" })
  const organizationId = created.data!.id
  for (const title of ["a", "b", "c"]) await ada.cloud.call(Open, { organizationId, title })
  has(await bob.cloud.call(Inbox, {}), { documents: [] })
  await assert.rejects(bob.cloud.call(Open, { organizationId, title: "d" }), NotAuthorized)

  await ada.client.organization.inviteMember({ organizationId, email: bob.email, role: "member" })
  const link = new URL((await mailTo(bob.email, "invitation")).url)
  const invitationId = link.searchParams.get("invitation")!
  has(await bob.client.organization.acceptInvitation({ invitationId }), { error: null })
  has(await bob.cloud.call(Inbox, {}), { documents: [{ title: "a" }, { title: "b" }] })
}

const aLogoutEndsCalls = async ({ browser, client, cloud }: Person) => {
  const headers = browser.headers()
  const callWithCookie = () => fetch(`${url}/call/WhoAmI`, { method: "POST", headers })
  assert.equal(await (await callWithCookie()).json(), "bob")
  const follow = async () => {
    for await (const { value } of cloud.live(WhoAmI)) {
      assert.equal(value, "bob")
      await client.signOut()
    }
  }
  await assert.rejects(follow, NotAuthorized)
  has(await callWithCookie(), { status: 401 })
}

const useDesk = () => {
  const inbox = usePages(Inbox, {})
  const [others, setState] = usePresence(Viewers, "lobby", { typing: false })
  const { upload } = useUpload(Attach)
  return { inbox, others, setState, upload }
}

/** Two tabs of one browser. */
const aPage = async ({ browser, client }: Person) => {
  const shown: Array<ReturnType<typeof useDesk> | "login"> = []
  const Desk = ({ tab }: { readonly tab: number }) => {
    shown[tab] = useDesk()
    return null
  }
  const Login = ({ tab }: { readonly tab: number }) => {
    shown[tab] = "login"
    return null
  }
  const tabs = [0, 1].map((tab) => {
    const login = createElement(Login, { tab })
    const desk = createElement(Desk, { tab })
    return createElement(AccountProvider, { key: tab, auth: client, url, login }, desk)
  })
  const root = render(browser, tabs)
  const first = () => shown[0] as ReturnType<typeof useDesk>
  const titles = () => first().inbox.value?.documents.map(({ title }) => title)

  await eventually(() => has([titles(), first().inbox.hasMore], [["a", "b"], true]))
  first().inbox.loadMore()
  await eventually(() => has([titles(), first().inbox.hasMore], [["a", "b", "c"], false]))

  first().setState({ typing: true })
  const typingAda = { user: { name: "ada" }, state: { typing: true } }
  await eventually(() => has(shown[1], { others: [typingAda] }))

  const file = new File(["hello"], "note.txt", { type: "text/plain" })
  has(await first().upload({ file }), { fileId: String, name: "note.txt", size: 5 })

  // The session ends elsewhere, so only the cloud can tell the page.
  await fetch(`${url}/api/auth/sign-out`, { method: "POST", headers: browser.headers() })
  await eventually(() => has(shown, ["login", "login"]))
  root.unmount()
}

const visit = async () => {
  const ada = await signUp("ada")
  const bob = await signUp("bob")
  await anOrganisation(ada, bob)
  await aLogoutEndsCalls(bob)
  await bob.cloud.close()
  await ada.cloud.close()
  await aPage(ada)
}

const inATest = Effect.gen(function* () {
  const client = yield* Client
  const eve = yield* auth.addUser({ name: "eve" })
  assert.equal(yield* client.call(WhoAmI, undefined).pipe(Me.as(eve)), "eve")
  const body = { name: "South", slug: "south", userId: eve.id }
  yield* auth.use(({ api }) => api.createOrganization({ body }))
  const members = yield* TestCloud.collection(auth.collections.member)
  assert.equal(yield* members.count({ userId: eve.id, role: "owner" }), 1)
})

const server = Gateway.layer({ listen: address, services: Api, accounts: auth }).pipe(
  Layer.provide(app({ listen, storage: FolderStorage.layer(temporaryFolder()) }))
)

await run(Effect.provide(inATest, TestCloud.layer(app)))
await run(Effect.provide(Effect.promise(visit), server))
console.log("ok accounts, organisations, a logout, a page")
