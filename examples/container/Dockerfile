# npm run release && docker build -t millrace -f examples/container/Dockerfile .
#
# KAFKA_… variables are settings, as with Apache Kafka's image: KAFKA_LOG_RETENTION_MS is log.retention.ms.
FROM node:26-slim
COPY millrace-[0-9]*.tgz examples/container/start.sh /opt/millrace/
RUN npm install --global /opt/millrace/millrace-[0-9]*.tgz \
  && rm -r /opt/millrace/millrace-[0-9]*.tgz ~/.npm \
  && install --directory --owner=node --group=node /var/lib/millrace
ENV KAFKA_LOG_DIRS=/var/lib/millrace \
    KAFKA_LISTENERS=PLAINTEXT://:9092 \
    KAFKA_MILLRACE_HTTP_LISTENER=0.0.0.0:9644
USER node
WORKDIR /var/lib/millrace
VOLUME /var/lib/millrace
EXPOSE 9092 9644
HEALTHCHECK --interval=10s --timeout=5s --start-period=60s \
  CMD ["node", "-e", "fetch('http://127.0.0.1:9644/healthz').then(({ ok }) => process.exit(ok ? 0 : 1), () => process.exit(1))"]
ENTRYPOINT ["sh", "/opt/millrace/start.sh"]
