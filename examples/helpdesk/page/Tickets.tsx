/** The inbox of an organisation, and one ticket. */
import { useLive, useMutation, usePages } from "distri/react"
import { useState } from "react"
import * as Api from "../api.ts"
import { Form, Menu } from "./controls.tsx"

const statuses = Api.Status.literals

export const Inbox = ({ orgId, ticketId }: { orgId: string; ticketId: string }) => {
  const [status, show] = useState<typeof Api.Status.Type>("open")
  const { value, hasMore, loadMore } = usePages(Api.Inbox, { orgId, status })
  const counts = useLive(Api.Counts, { orgId }).value
  const { mutate } = useMutation(Api.OpenTicket)
  const open = (draft: typeof Api.Draft.Type) => mutate({ orgId, ...draft })
  const names = statuses.map((one) => `${one} (${counts?.[one] ?? "…"})`)
  return (
    <section>
      <Menu label={<h2>Inbox</h2>} value={status} of={statuses} names={names} pick={show} />
      {value?.documents.map(({ _id, number, subject, escalated, comments }) => (
        <a key={_id} href={`#${orgId}/${_id}`} aria-current={_id === ticketId}>
          #{number} {subject} {escalated && <mark>escalated</mark>} <small>{comments} ↩</small>
        </a>
      ))}
      {hasMore && <button onClick={loadMore}>Older</button>}
      <Form label="Open ticket" ask={["subject", "body", "requester"]} run={open} />
    </section>
  )
}

export const Ticket = ({ orgId, ticketId }: { orgId: string; ticketId: string }) => {
  const { ticket, comments = [] } = useLive(Api.Thread, { ticketId }).value ?? {}
  const team = [{ userId: null, name: "nobody" }, ...(useLive(Api.Team, { orgId }).value ?? [])]
  const suggestion = useLive(Api.Suggestion, { ticketId }).value
  const [assign, suggest] = [useMutation(Api.Assign), useMutation(Api.Suggest)]
  const setStatus = useMutation(Api.SetStatus, {
    optimistic: ({ status }, update) =>
      update(Api.Thread, (it, of) =>
        of.ticketId === ticketId ? { ...it, ticket: { ...it.ticket, status } } : it
      )
  })
  const reply = useMutation(Api.AddComment, {
    optimistic: ({ text }, update) =>
      update(Api.Thread, (it, of) =>
        of.ticketId === ticketId ? { ...it, comments: [...it.comments, { author: "…", text }] } : it
      )
  })
  if (ticket === undefined) return null
  const move = (status: typeof Api.Status.Type) => setStatus.mutate({ ticketId, status })
  const give = (userId: string | null) => assign.mutate({ ticketId, userId })
  const [ids, names] = [team.map(({ userId }) => userId), team.map(({ name }) => name)]
  return (
    <section>
      <h2>{ticket.subject}</h2>
      <Menu label="Status" value={ticket.status} of={statuses} pick={move} />
      <Menu label="Assignee" value={ticket.assignee} of={ids} names={names} pick={give} />
      <p role="alert">{(setStatus.error ?? assign.error)?.message}</p>
      {[{ author: ticket.requester, text: ticket.body }, ...comments].map((comment, at) => (
        <blockquote key={at}>
          <b>{comment.author}</b>: {comment.text}
        </blockquote>
      ))}
      <Form label="Reply" ask={["text"]} run={({ text }) => reply.mutate({ ticketId, text })} />
      <Form label="Suggest a reply" run={() => suggest.mutate({ ticketId })} />
      {suggestion && <output>{suggestion.done ? suggestion.text : `${suggestion.text}▌`}</output>}
    </section>
  )
}
