/** The inbox of an organisation, and one ticket. */
import { skip, useLive, useMutation, usePages } from "distri/react"
import { useState } from "react"
import * as Api from "../api.ts"
import { Comment, Reply } from "./Comments.tsx"
import { Form, Menu } from "./controls.tsx"

type Row = typeof Api.Row.Type
const statuses = Api.Status.literals

/** Changes a ticket's status. The inbox, the counts and the ticket show it before the cloud has answered. */
const useMove = (row?: Row) => {
  const { mutate, error } = useMutation(Api.SetStatus, {
    optimistic: ({ ticketId, status }, update) => {
      const from = row!.status
      const isOther = ({ _id }: Row) => _id !== ticketId
      update(Api.Inbox, (inbox) => ({ ...inbox, documents: inbox.documents.filter(isOther) }))
      update(Api.Counts, (counts) => ({
        ...counts,
        [from]: counts[from] - 1,
        [status]: counts[status] + 1
      }))
      update(Api.Thread, (thread) =>
        isOther(thread.ticket) ? thread : { ...thread, ticket: { ...thread.ticket, status } }
      )
    }
  })
  return { error, move: (status: Row["status"]) => mutate({ ticketId: row!._id, status }) }
}

const Line = (row: Row) => {
  const { move } = useMove(row)
  return (
    <nav aria-current={location.hash.endsWith(row._id)}>
      <a href={`#${row.orgId}/${row._id}`}>{`#${row.number} ${row.subject}`}</a>
      {row.escalated && <mark>escalated</mark>} <small>{row.comments} ↩</small>
      {row.status !== "closed" && <button onClick={() => move("closed")}>Close</button>}
    </nav>
  )
}

export const Inbox = ({ orgId }: { orgId: string }) => {
  const [status, show] = useState<Row["status"]>("open")
  const { value, error, hasMore, loadMore } = usePages(Api.Inbox, { orgId, status })
  const [text, search] = useState("")
  const found = useLive(Api.Search, text ? { orgId, text } : skip).value
  const counts = useLive(Api.Counts, { orgId }).value
  const { mutate } = useMutation(Api.OpenTicket)

  const open = (draft: typeof Api.Draft.Type) => mutate({ orgId, ...draft })
  const names = statuses.map((one) => `${one} (${counts?.[one] ?? "…"})`)
  const rows = text ? found : value?.documents

  return (
    <section>
      <Menu label={<h2>Inbox</h2>} value={status} of={statuses} names={names} pick={show} />
      <input placeholder="search" maxLength={200} onChange={({ target }) => search(target.value)} />
      {rows?.map((row) => (
        <Line key={row._id} {...row} />
      ))}
      <p role="alert">{error?.message}</p>
      {hasMore && !text && <button onClick={loadMore}>Older</button>}
      <Form label="Open ticket" ask={["subject", "body", "requester"]} run={open} />
    </section>
  )
}

export const Ticket = ({ orgId, ticketId }: { orgId: string; ticketId: string }) => {
  const thread = useLive(Api.Thread, { ticketId })
  const team = useLive(Api.Team, { orgId }).value ?? []
  const suggestion = useLive(Api.Suggestion, { ticketId }).value
  const assign = useMutation(Api.Assign)
  const suggest = useMutation(Api.Suggest)
  const { move, error } = useMove(thread.value?.ticket)
  if (thread.value === undefined) return <p role="alert">{thread.error?.message}</p>

  const { ticket, comments } = thread.value
  const give = (userId: string | null) => assign.mutate({ ticketId, userId })
  const ids = [null, ...team.map((member) => member.userId)]
  const names = ["nobody", ...team.map((member) => member.name)]

  return (
    <section>
      <h2>{`#${ticket.number} ${ticket.subject}`}</h2>
      <Menu label="Status" value={ticket.status} of={statuses} pick={move} />
      <Menu label="Assignee" value={ticket.assignee} of={ids} names={names} pick={give} />
      <p role="alert">{(error ?? assign.error)?.message}</p>
      <Comment author={ticket.requester} text={ticket.body} />
      {comments.map((comment, at) => (
        <Comment key={at} {...comment} />
      ))}
      <Reply ticketId={ticketId} />
      <Form label="Suggest a reply" run={() => suggest.mutate({ ticketId })} />
      {suggestion && <output>{suggestion.done ? suggestion.text : `${suggestion.text}▌`}</output>}
      {suggestion?.failed && <p role="alert">The model has failed. Please try again.</p>}
    </section>
  )
}
