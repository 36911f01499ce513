// The application of `verify mirror-sites`: a producer, a consumer group and a share group in one process, which is
// never restarted. The clients have their default settings, apart from the address and the login.
//
//   Shop CLIENT_PROPERTIES REGISTRY_URL PASSWORD
//
// Each number goes to `payments` as Avro, and to the queue `jobs` as text. The lines of the output are "ready", and
// "acked", "failed" or "read" with the topic and the number. The readers rest while the file `rest` exists, and the
// producer while `quiet` does.
import com.fasterxml.jackson.databind.*;
import java.io.*;
import java.net.URI;
import java.net.http.*;
import java.nio.ByteBuffer;
import java.security.KeyStore;
import java.security.cert.*;
import java.time.Duration;
import java.util.*;
import javax.net.ssl.*;
import org.apache.avro.Schema;
import org.apache.avro.generic.*;
import org.apache.avro.io.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.serialization.*;

public class Shop {
  static final Duration POLL = Duration.ofMillis(200);
  static final Properties settings = new Properties();
  static String registry;
  static String password;

  interface Task {
    void run() throws Exception;
  }

  public static void main(String[] args) throws Exception {
    settings.load(new FileReader(args[0]));
    registry = args[1];
    password = args[2];

    for (Task task : List.<Task>of(Shop::bill, Shop::work, Shop::produce)) {
      new Thread(() -> {
        try {
          task.run();
        } catch (Throwable error) {
          error.printStackTrace();
          Runtime.getRuntime().halt(1);
        }
      }).start();
    }
  }

  static void produce() throws Exception {
    JsonNode latest = askRegistry("/subjects/payments-value/versions/latest");
    Schema schema = new Schema.Parser().parse(latest.get("schema").asText());
    var producer = new KafkaProducer<>(settings, new StringSerializer(), new ByteArraySerializer());

    for (long number = 0; ; number++) {
      waitWhile("quiet");
      GenericRecord payment = new GenericRecordBuilder(schema).set("cents", number).build();
      ByteArrayOutputStream bytes = new ByteArrayOutputStream();
      bytes.write(ByteBuffer.allocate(5).put((byte) 0).putInt(latest.get("id").asInt()).array());
      new GenericDatumWriter<>(schema).write(payment, EncoderFactory.get().directBinaryEncoder(bytes, null));

      send(producer, "payments", number, bytes.toByteArray());
      send(producer, "jobs", number, Long.toString(number).getBytes());
      Thread.sleep(50);
    }
  }

  static void send(KafkaProducer<String, byte[]> producer, String topic, long number, byte[] value) {
    producer.send(new ProducerRecord<>(topic, Long.toString(number), value), (metadata, error) ->
        System.out.println((error == null ? "acked " : "failed ") + topic + " " + number + (error == null ? "" : " " + error)));
  }

  static void bill() throws Exception {
    var consumer = new KafkaConsumer<>(inGroup("billing"), new StringDeserializer(), new ByteArrayDeserializer());
    consumer.subscribe(List.of("payments"));
    // A new group begins at the end, so the producer must wait until it has found that.
    while (consumer.assignment().isEmpty()) consumer.poll(POLL);
    consumer.assignment().forEach(consumer::position);
    System.out.println("ready");

    Map<Integer, Schema> schemas = new HashMap<>();
    while (true) {
      waitWhile("rest");
      for (var record : consumer.poll(POLL)) {
        int id = ByteBuffer.wrap(record.value()).getInt(1);
        if (!schemas.containsKey(id)) schemas.put(id, new Schema.Parser().parse(askRegistry("/schemas/ids/" + id).get("schema").asText()));
        Decoder decoder = DecoderFactory.get().binaryDecoder(record.value(), 5, record.value().length - 5, null);
        System.out.println("read payments " + new GenericDatumReader<GenericRecord>(schemas.get(id)).read(null, decoder).get("cents"));
      }
    }
  }

  static void work() throws Exception {
    var worker = new KafkaShareConsumer<>(inGroup("workers"), new StringDeserializer(), new StringDeserializer());
    worker.subscribe(List.of("jobs"));
    while (true) {
      waitWhile("rest");
      for (var record : worker.poll(POLL)) System.out.println("read jobs " + record.value());
    }
  }

  static Properties inGroup(String group) {
    Properties own = new Properties();
    own.putAll(settings);
    own.put("group.id", group);
    return own;
  }

  static void waitWhile(String file) throws InterruptedException {
    while (new File(file).exists()) Thread.sleep(50);
  }

  static JsonNode askRegistry(String path) throws Exception {
    KeyStore trusted = KeyStore.getInstance("PKCS12");
    trusted.load(null, null);
    InputStream authorities = new FileInputStream(settings.getProperty("ssl.truststore.location"));
    for (Certificate each : CertificateFactory.getInstance("X.509").generateCertificates(authorities))
      trusted.setCertificateEntry("authority-" + trusted.size(), each);
    TrustManagerFactory trust = TrustManagerFactory.getInstance("PKIX");
    trust.init(trusted);
    SSLContext tls = SSLContext.getInstance("TLS");
    tls.init(null, trust.getTrustManagers(), null);

    String login = Base64.getEncoder().encodeToString(("shop:" + password).getBytes());
    HttpRequest request = HttpRequest.newBuilder(URI.create(registry + path)).header("Authorization", "Basic " + login).build();
    HttpResponse<String> response = HttpClient.newBuilder().sslContext(tls).build().send(request, HttpResponse.BodyHandlers.ofString());
    if (response.statusCode() != 200) throw new IOException(path + ": " + response.body());
    return new ObjectMapper().readTree(response.body());
  }
}
