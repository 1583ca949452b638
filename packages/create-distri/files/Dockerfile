FROM node:24-slim
WORKDIR /app
COPY package*.json ./
COPY vendor vendor
RUN npm install --omit=dev
COPY . .
CMD ["node", "main.ts"]
