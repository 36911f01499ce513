# docker build -t millrace -f examples/container/Dockerfile .
#
# KAFKA_… variables are settings, as with Apache Kafka's image: KAFKA_LOG_RETENTION_MS is log.retention.ms.

# This stage has the compiler, so the host needs neither Linux nor Node. It takes nothing that the host has built.
FROM node:26 AS build
WORKDIR /millrace
COPY package.json package-lock.json tsconfig.json tsconfig.build.json rolldown.config.ts LICENSE ./
COPY native native/
COPY scripts scripts/
COPY src src/
RUN npm ci && npm pack

FROM node:26-slim
COPY --from=build /millrace/millrace-*.tgz /opt/millrace/
COPY examples/container/start.sh /opt/millrace/
RUN npm install --global /opt/millrace/millrace-*.tgz \
  && rm -r /opt/millrace/millrace-*.tgz ~/.npm \
  && install --directory --owner=node --group=node /var/lib/millrace
# These defaults yield to a settings file, an option and every KAFKA_… variable.
ENV MILLRACE_IMAGE_LOG_DIRS=/var/lib/millrace \
    MILLRACE_IMAGE_LISTENERS=PLAINTEXT://:9092 \
    MILLRACE_IMAGE_MILLRACE_HTTP_LISTENER=0.0.0.0:9644
USER node
WORKDIR /var/lib/millrace
VOLUME /var/lib/millrace
EXPOSE 9092 9644
HEALTHCHECK --interval=10s --timeout=5s --start-period=60s \
  CMD ["node", "-e", "fetch('http://127.0.0.1:9644/healthz').then(({ ok }) => process.exit(ok ? 0 : 1), () => process.exit(1))"]
ENTRYPOINT ["sh", "/opt/millrace/start.sh"]
