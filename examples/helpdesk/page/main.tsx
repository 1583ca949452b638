/** The page: the user's organisations, and the team of one. The URL ends in `#ORG/TICKET`. */
import { AccountProvider, useConnection, useLive, useMutation } from "distri/react"
import { createRoot } from "react-dom/client"
import * as Api from "../api.ts"
import { Account, accounts } from "./Account.tsx"
import { Form, Menu } from "./controls.tsx"
import { Inbox, Ticket } from "./Tickets.tsx"

const roles = [...Api.Role.literals, "remove"] as const

const Team = ({ orgId }: { orgId: string }) => {
  const members = useLive(Api.Team, { orgId }).value
  const setRole = useMutation(Api.SetRole)
  const remove = useMutation(Api.Remove)
  const invite = useMutation(Api.Invite)

  const ask = async ({ email }: { email: string }) => {
    await invite.mutate({ orgId, email, role: "agent" })
    return `${email} can log in and join.`
  }
  const change = (memberId: string) => (role: (typeof roles)[number]) =>
    role === "remove" ? remove.mutate({ memberId }) : setRole.mutate({ memberId, role })

  return (
    <details open>
      <summary>Team</summary>
      {members?.map(({ _id, name, role }) => (
        <Menu key={_id} label={name} value={role} of={roles} pick={change(_id)} />
      ))}
      <p role="alert">{(setRole.error ?? remove.error)?.message}</p>
      <Form label="Invite" ask={["email"]} run={ask} />
    </details>
  )
}

const Desk = () => {
  const { seats = [], invitations = [] } = useLive(Api.Home).value ?? {}
  const [chosen, ticketId = ""] = location.hash.slice(1).split("/")
  const { orgId, role } = seats.find((seat) => seat.orgId === chosen) ?? seats[0] ?? {}
  const createOrg = useMutation(Api.CreateOrg)
  const accept = useMutation(Api.Accept)

  const create = async ({ name }: { name: string }) => {
    const id = await createOrg.mutate({ name, slaSeconds: 20 })
    location.assign(`#${id}`)
  }

  return (
    <>
      <aside>
        <h1>Help desk</h1>
        {seats.map((seat) => (
          <a key={seat._id} href={`#${seat.orgId}`} aria-current={seat.orgId === orgId}>
            {seat.orgName} <small>{seat.role}</small>
          </a>
        ))}
        {invitations.map(({ _id, orgName }) => (
          <Form
            key={_id}
            label={`Join ${orgName}`}
            run={() => accept.mutate({ invitationId: _id })}
          />
        ))}
        <Form label="Create organisation" ask={["name"]} run={create} />
        {orgId && role === "owner" && <Team key={orgId} orgId={orgId} />}
        <Account />
        <small>{useConnection()}</small>
      </aside>
      {orgId && <Inbox key={orgId} orgId={orgId} />}
      {orgId && ticketId && <Ticket key={ticketId} orgId={orgId} ticketId={ticketId} />}
    </>
  )
}

const root = createRoot(document.querySelector("#root")!)
const show = () => root.render(<AccountProvider {...accounts} children={<Desk />} />)
addEventListener("hashchange", show)
show()
