# Example prices for "shortline plan": AWS on-demand list prices in us-east-1 (N. Virginia), for Linux, in US dollars
# without tax. They are from memory, as of the date below, and are not kept up to date. Other regions cost up to 50 %
# more. For a real plan, save "shortline plan --print-prices" to a file, enter your prices, and pass it to --prices.
date: 2025-11-30
source: AWS on-demand list prices, us-east-1, Linux, as examples; check them before you rely on them

# For edge nodes. network_gbit is what the machine may send all day long, in 10^9 bits a second.
nodes:
  - {name: m7i.large,    vcpu: 2,  memory_gib: 8,   network_gbit: 0.781, usd_hour: 0.1008}
  - {name: c7i.xlarge,   vcpu: 4,  memory_gib: 8,   network_gbit: 1.562, usd_hour: 0.1785}
  - {name: m7i.xlarge,   vcpu: 4,  memory_gib: 16,  network_gbit: 1.562, usd_hour: 0.2016}
  - {name: c7i.2xlarge,  vcpu: 8,  memory_gib: 16,  network_gbit: 3.125, usd_hour: 0.357}
  - {name: m7i.2xlarge,  vcpu: 8,  memory_gib: 32,  network_gbit: 3.125, usd_hour: 0.4032}
  - {name: c7i.4xlarge,  vcpu: 16, memory_gib: 32,  network_gbit: 6.25,  usd_hour: 0.714}
  - {name: m7i.4xlarge,  vcpu: 16, memory_gib: 64,  network_gbit: 6.25,  usd_hour: 0.8064}
  - {name: r7i.4xlarge,  vcpu: 16, memory_gib: 128, network_gbit: 6.25,  usd_hour: 1.0584}
  - {name: r7i.12xlarge, vcpu: 48, memory_gib: 384, network_gbit: 18.75, usd_hour: 3.1752}
# For PostgreSQL with its agent, one a region.
databases:
  - {name: m7i.large,    vcpu: 2,  memory_gib: 8,   usd_hour: 0.1008}
  - {name: r7i.large,    vcpu: 2,  memory_gib: 16,  usd_hour: 0.1323}
  - {name: r7i.xlarge,   vcpu: 4,  memory_gib: 32,  usd_hour: 0.2646}
  - {name: r7i.2xlarge,  vcpu: 8,  memory_gib: 64,  usd_hour: 0.5292}
  - {name: r7i.4xlarge,  vcpu: 16, memory_gib: 128, usd_hour: 1.0584}
  - {name: r7i.8xlarge,  vcpu: 32, memory_gib: 256, usd_hour: 2.1168}
  - {name: r7i.16xlarge, vcpu: 64, memory_gib: 512, usd_hour: 4.2336}
# For Redis: masters and as many replicas.
caches:
  - {name: cache.t4g.medium,  memory_gib: 3.09,  usd_hour: 0.065}
  - {name: cache.m7g.large,   memory_gib: 6.38,  usd_hour: 0.158}
  - {name: cache.r7g.large,   memory_gib: 13.07, usd_hour: 0.219}
  - {name: cache.r7g.xlarge,  memory_gib: 26.32, usd_hour: 0.437}
  - {name: cache.r7g.2xlarge, memory_gib: 52.82, usd_hour: 0.874}
# The third voter where there are two regions.
witness_usd_hour: 0.0208
volume_usd_gib_month: 0.08      # gp3
volume_max_gib: 65536           # the largest volume there is
bucket_usd_gb_month: 0.023      # S3 Standard
# To the internet: the first 10 TB of a month, the next 40, … The last tier has no end.
internet_usd_gb:
  - {up_to_gb: 10240,  usd: 0.09}
  - {up_to_gb: 51200,  usd: 0.085}
  - {up_to_gb: 153600, usd: 0.07}
  - {usd: 0.05}
between_regions_usd_gb: 0.02
between_zones_usd_gb: 0.02      # 0.01 on each side
balancer_usd_hour: 0.0225       # a network load balancer, and its capacity units:
balancer_unit_usd_hour: 0.006   # one for 100,000 connections, or for 1 GB an hour, whichever is more
nat_usd_hour: 0.045             # a NAT gateway in each of three zones
