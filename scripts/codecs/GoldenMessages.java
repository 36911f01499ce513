// Encodes messages with Apache Kafka's own classes: lines of {message, version, value} come in, the same with the bytes go out.
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.HexFormat;
import org.apache.kafka.common.protocol.ByteBufferAccessor;
import org.apache.kafka.common.protocol.Message;
import org.apache.kafka.common.protocol.ObjectSerializationCache;

public class GoldenMessages {
  /** The packages of the JSON converters for requests, responses, metadata records and coordinator records. */
  private static final String[] CONVERTERS = {
    "common.message.%sDataJsonConverter",
    "common.message.%sJsonConverter",
    "common.metadata.%sJsonConverter",
    "coordinator.group.generated.%sJsonConverter",
    "coordinator.share.generated.%sJsonConverter",
    "coordinator.transaction.generated.%sJsonConverter",
  };

  private static Class<?> converterOf(String message) throws ClassNotFoundException {
    for (final String converter : CONVERTERS) {
      try {
        return Class.forName("org.apache.kafka." + converter.formatted(message));
      } catch (ClassNotFoundException elsewhere) {
        // The next package may have it.
      }
    }
    throw new ClassNotFoundException("no converter for " + message);
  }

  public static void main(String[] arguments) throws Exception {
    final ObjectMapper json = new ObjectMapper();
    final BufferedReader lines = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
    for (String line = lines.readLine(); line != null; line = lines.readLine()) {
      final ObjectNode golden = (ObjectNode) json.readTree(line);
      final short version = (short) golden.get("version").asInt();
      // JavaScript writes a whole double without its point, and Kafka's converters then refuse it.
      for (final JsonNode parent : golden.get("value").findParents("value")) {
        if (golden.get("message").asText().contains("Quota")) ((ObjectNode) parent).put("value", parent.get("value").asDouble());
      }
      final ObjectNode value = golden.get("value").deepCopy();
      if (value.has("metadataHash")) value.put("metadataHash", Long.parseUnsignedLong(value.get("metadataHash").asText(), 16));
      if (value.has("generationId")) value.set("generationIdOrMemberEpoch", value.get("generationId"));
      final Message message = (Message) converterOf(golden.get("message").asText()).getMethod("read", JsonNode.class, short.class)
          .invoke(null, value, version);
      final ObjectSerializationCache cache = new ObjectSerializationCache();
      final ByteBuffer bytes = ByteBuffer.allocate(message.size(cache, version));
      message.write(new ByteBufferAccessor(bytes), cache, version);
      golden.put("hex", HexFormat.of().formatHex(bytes.array()));
      System.out.write((json.writeValueAsString(golden) + "\n").getBytes(StandardCharsets.UTF_8));
    }
    System.out.flush();
  }
}
