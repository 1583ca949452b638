import { usePages } from "distri/react"
import { History } from "../../chat/api.ts"

export const Messages = ({ room }: { room: string }) => {
  const { value, hasMore, loadingMore, loadMore } = usePages(History, { room })
  return (
    <>
      {value?.documents.map(({ number, text }) => (
        <p key={number}>{text}</p>
      ))}
      {hasMore && <button onClick={loadMore}>{loadingMore ? "…" : "Load more"}</button>}
    </>
  )
}
