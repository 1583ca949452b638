FROM node:24-slim AS build
WORKDIR /app
COPY package*.json ./
COPY vendor vendor
RUN npm install
COPY . .
RUN npm run build && npm prune --omit=dev

FROM node:24-slim
WORKDIR /app
COPY --from=build /app .
# Node.js keeps the code that it has compiled here, so a container starts sooner.
ENV NODE_COMPILE_CACHE=/app/.cache
RUN node --import effect --import distri --import distri/serve --eval 0
CMD ["node", "main.ts"]
