package example;

import org.springframework.beans.factory.annotation.Value;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.cloud.client.discovery.DiscoveryClient;
import org.springframework.cloud.client.loadbalancer.LoadBalanced;
import org.springframework.cloud.consul.ConsulAutoConfiguration;
import org.springframework.cloud.consul.ConsulProperties;
import org.springframework.cloud.consul.discovery.ConsulDiscoveryClient;
import org.springframework.cloud.consul.discovery.ConsulDiscoveryProperties;
import org.springframework.cloud.context.config.annotation.RefreshScope;
import org.springframework.context.annotation.Bean;
import org.springframework.web.bind.annotation.GetMapping;
import org.springframework.web.bind.annotation.RestController;
import org.springframework.web.client.RestClient;

@SpringBootApplication
public class Greeter {
  public static void main(String[] arguments) {
    SpringApplication.run(Greeter.class, arguments);
  }

  // Clients from this builder treat the URL's host as a service name.
  @Bean
  @LoadBalanced
  RestClient.Builder balancedBuilder() {
    return RestClient.builder();
  }

  // Look up services in the agent's cache, which answers even if all servers are down.
  @Bean
  ConsulDiscoveryClient cachedDiscovery(ConsulProperties agent, ConsulDiscoveryProperties lookups) {
    var url = ConsulAutoConfiguration.createConsulClientBaseUrl(agent) + "?cached";
    var adapter = ConsulAutoConfiguration.createConsulClientSettings(url, agent.getTls()).adapter();
    return new ConsulDiscoveryClient(ConsulAutoConfiguration.createNewConsulClient(adapter), lookups);
  }
}

// Spring recreates this bean whenever a key changes.
@RefreshScope
@RestController
class GreetingController {
  @Value("${greeting:Hello}")
  private String greeting;

  @Value("${server.port:8080}")
  private int port;

  @GetMapping("/greeting")
  public String greeting() {
    return greeting + " from " + port + "\n";
  }
}

@RestController
class CallController {
  private final DiscoveryClient discovery;
  private final RestClient client;

  CallController(DiscoveryClient discovery, @LoadBalanced RestClient.Builder builder) {
    this.discovery = discovery;
    this.client = builder.build();
  }

  @GetMapping("/instances")
  public String instances() {
    var lines = new StringBuilder();
    for (var instance : discovery.getInstances("greeter")) {
      lines.append(instance.getUri()).append("\n");
    }
    return lines.toString();
  }

  @GetMapping("/call")
  public String call() {
    return client.get().uri("http://greeter/greeting").retrieve().body(String.class);
  }
}
