package rollcall;

import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.cloud.client.discovery.DiscoveryClient;
import org.springframework.core.env.Environment;
import org.springframework.web.bind.annotation.GetMapping;
import org.springframework.web.bind.annotation.RestController;

/** A service that registers itself, finds other services, and has a setting in the key/value store. */
@SpringBootApplication
@RestController
public class Client {
  private final DiscoveryClient discovery;
  private final Environment environment;

  Client(DiscoveryClient discovery, Environment environment) {
    this.discovery = discovery;
    this.environment = environment;
  }

  public static void main(String[] arguments) {
    SpringApplication.run(Client.class, arguments);
  }

  @GetMapping("/health")
  String health() {
    return "ok";
  }

  @GetMapping("/find")
  String find(String service) {
    return discovery.getInstances(service).stream().map(found -> found.getHost() + ":" + found.getPort()).toList().toString();
  }

  @GetMapping("/greeting")
  String greeting() {
    return environment.getProperty("greeting");
  }
}
