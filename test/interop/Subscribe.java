// Prints the events of alerts, and acknowledges each. It leaves all settings of the HTTP client at their defaults.
//
//     java Subscribe.java AGENT_URL CURSOR
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse.BodyHandlers;
import java.util.regex.Pattern;

public class Subscribe {
  static HttpRequest.Builder request(String url) {
    return HttpRequest.newBuilder(URI.create(url)).header("X-Consul-Token", System.getenv("ROLLCALL_HTTP_TOKEN"));
  }

  public static void main(String[] args) throws Exception {
    var client = HttpClient.newHttpClient();
    var follow = request(args[0] + "/v1/events/stream?kind=alert.*&cursor=" + args[1]);
    var stream = client.send(follow.header("Accept", "application/x-ndjson").build(), BodyHandlers.ofLines());
    if (stream.statusCode() != 200) throw new IllegalStateException(stream.body().toList().toString());
    for (var lines = stream.body().iterator(); lines.hasNext(); ) {
      var line = lines.next();
      var offset = Pattern.compile("\"Offset\":\\d+").matcher(line);
      if (!offset.find()) continue;
      System.out.println(line);
      var put = request(args[0] + "/v1/events/cursors/" + args[1]).PUT(BodyPublishers.ofString("{" + offset.group() + "}"));
      var answer = client.send(put.build(), BodyHandlers.ofString());
      if (answer.statusCode() != 200) throw new IllegalStateException(answer.body());
    }
  }
}
