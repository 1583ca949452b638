/** The data of `conduit`, and what the API must answer about it. Users and articles are known by their numbers. */
import { times } from "../limits/operations.ts"

/** They take turns to write, so Conduit's limit for each allows about 10,000 favourites a second in all. */
export const userCount = 5000
/** The first users write the articles, follow others and have favourites. They also send the reads. */
export const authorCount = 1000
export const tagCount = 199
export const pageSize = 20
/** The newest articles, which alone have favourites at the start. */
export const likedCount = 100
const likesOfUser = 5
const followsOfUser = 20

export const userId = (user: number) => `u${String(user).padStart(25, "0")}`
export const articleId = (article: number) => `a${String(article).padStart(25, "0")}`
export const slugOf = (article: number) => `article-${article}`

export const makeUser = (user: number) => ({
  username: `user${user}`,
  email: `user${user}@example.com`,
  bio: `The biography of user ${user}`,
  image: `https://example.com/avatars/${user}.png`
})

export const authorOf = (article: number) => article % authorCount

export const followedBy = (user: number): ReadonlyArray<number> =>
  user < authorCount ? times(followsOfUser, (n) => (user + 1 + 47 * n) % authorCount) : []

const pairsOf = (othersOf: (user: number) => ReadonlyArray<number>, idOf: (n: number) => string) =>
  times(authorCount, (user) =>
    othersOf(user).map((other) => [userId(user), idOf(other)] as const)
  ).flat()

/** The ids of each follower and followee. */
export const follows = pairsOf(followedBy, userId)

/** A blog with `size` articles of about 1 KB. Later ones are newer. */
export const makeBlog = (size: number) => {
  const likedBy = (user: number): ReadonlyArray<number> =>
    user < authorCount ? times(likesOfUser, (n) => size - 1 - ((user + 20 * n) % likedCount)) : []

  const makeArticle = (article: number) => {
    const createdAt = new Date(Date.UTC(2025, 0, 1) + article * 60_000)
    return {
      slug: slugOf(article),
      title: `Article ${article}`,
      description: "About it",
      body: `word${article} `.repeat(100),
      tagList: tagsOf(article),
      favoritesCount: article < size - likedCount ? 0 : (authorCount * likesOfUser) / likedCount,
      createdAt,
      updatedAt: createdAt
    }
  }

  const show = (user: number, article: number) => ({
    ...makeArticle(article),
    favorited: likedBy(user).includes(article),
    author: showProfile(user, authorOf(article))
  })

  /** By a plain scan. */
  const showList = (user: number, offset: number, matches: (article: number) => boolean) => {
    const all = times(size, (n) => size - 1 - n).filter(matches)
    const articles = all.slice(offset, offset + pageSize).map((article) => {
      const { body: _, ...listed } = show(user, article)
      return listed
    })
    return { articles, articlesCount: all.length }
  }

  return { size, favorites: pairsOf(likedBy, articleId), makeArticle, show, showList }
}
export type Blog = ReturnType<typeof makeBlog>

/** The blog of the contender at `moduleUrl`. */
export const blogOf = (moduleUrl: string): Blog =>
  makeBlog(Number(new URL(moduleUrl).searchParams.get("articles")))

/** One of the tags, and for 15 % also "popular". */
export const tagsOf = (article: number) => [
  ...(article % 20 < 3 ? ["popular"] : []),
  `tag${article % tagCount}`
]

export const showProfile = (user: number, other: number) => {
  const { bio, image, username } = makeUser(other)
  return { username, bio, image, following: followedBy(user).includes(other) }
}
