variable "name" {
  description = "Name of the deployment. It must be the same in all regions."
  type        = string
  validation {
    condition     = can(regex("^[a-z][a-z0-9-]{1,23}$", var.name))
    error_message = "name: 2 to 24 of a-z, 0-9 and '-', beginning with a letter."
  }
}

variable "region" {
  description = "Shortline's name for this region. It must be a key of topology."
  type        = string
  validation {
    condition     = contains(keys(var.topology), var.region)
    error_message = "region: not in topology."
  }
}

variable "topology" {
  description = <<-EOT
    The location and private network of every region, including the witness. It must be the same in all regions. The
    fixed addresses of voters and databases are derived from these networks.
  EOT
  type = map(object({
    aws_region = string
    cidr       = string # /16 to /20
    witness    = optional(bool, false)
    at         = optional(object({ lat = number, lng = number }))
  }))
  validation {
    condition = alltrue([
      for r in values(var.topology) :
      can(cidrhost(r.cidr, 0)) &&
      try(tonumber(split("/", r.cidr)[1]) >= 16 && tonumber(split("/", r.cidr)[1]) <= 20, false)
    ])
    error_message = "topology: cidr must be a network of /16 to /20 such as 10.1.0.0/16."
  }
  validation {
    condition = alltrue([
      for r in values(var.topology) : r.at == null || try(abs(r.at.lat) <= 90 && abs(r.at.lng) <= 180, false)
    ])
    error_message = "topology: at is a place such as { lat = 39.04, lng = -77.49 }."
  }
  validation {
    # The program knows the locations of these regions. In any other region, a node needs a location to start.
    condition = alltrue([for name, r in var.topology : r.witness || r.at != null || contains([
      "us-east", "us-east-1", "us-east-2", "us-west", "us-west-1", "us-west-2", "us-central", "ca-central-1", "sa-east",
      "sa-east-1", "eu-west", "eu-west-1", "eu-west-2", "eu-west-3", "eu-central", "eu-central-1", "eu-north-1",
      "eu-south-1", "me-central", "me-central-1", "me-south-1", "af-south", "af-south-1", "ap-south", "ap-south-1",
      "ap-southeast", "ap-southeast-1", "ap-southeast-2", "ap-southeast-3", "ap-east-1", "ap-northeast",
      "ap-northeast-1", "ap-northeast-2", "ap-northeast-3", "au-east",
    ], name)])
    error_message = "topology: a custom region name needs its place, such as at = { lat = 39.04, lng = -77.49 }."
  }
  validation {
    condition = (
      length(distinct([for r in values(var.topology) : try(cidrsubnet(r.cidr, 0, 0), r.cidr)])) == length(var.topology)
    )
    error_message = "topology: each region needs a network of its own."
  }
  validation {
    condition     = length(var.topology) != 2
    error_message = "topology: of two voters none may be lost; add a witness in a third place, with witness = true."
  }
}

variable "first_region" {
  description = <<-EOT
    The region that creates a new database. The other regions start as copies of it. Machines that already have data
    ignore this value.
  EOT
  type        = string
  validation {
    condition     = try(!var.topology[var.first_region].witness, false)
    error_message = "first_region: must be in topology and no witness."
  }
}

variable "instance_profiles" {
  description = "This region's entries in the global module's node_profiles and db_profiles outputs."
  type        = object({ node = string, db = string })
}

variable "autoscaling_role" {
  description = "The global module's autoscaling_role output."
  type        = string
}

variable "kms_key_arn" {
  description = "This region's entry in the global module's kms_key_arns output."
  type        = string
}

variable "secret_arn" {
  description = "This region's entry in the global module's secret_arns output."
  type        = string
}

variable "bucket" {
  description = "Name of the bucket to create for the database's log and backups."
  type        = string
  validation {
    condition     = can(regex("^[a-z0-9][a-z0-9.-]{1,61}[a-z0-9]$", var.bucket))
    error_message = "bucket: 3 to 63 of a-z, 0-9, '.' and '-'."
  }
}

variable "package_url" {
  description = "URL of Shortline's Debian package: https://… or s3://…"
  type        = string
  validation {
    condition     = can(regex("^(https|s3)://[^'\"\\s$`\\\\]+\\.deb$", var.package_url))
    error_message = "package_url: https://… or s3://…, ending with .deb."
  }
}

variable "package_sha256" {
  description = "SHA-256 of the Debian package. Machines do not install a package with another checksum."
  type        = string
  validation {
    condition     = can(regex("^[0-9a-f]{64}$", var.package_sha256))
    error_message = "package_sha256: 64 hexadecimal digits."
  }
}

variable "certificate_arn" {
  description = "ACM certificate for clients, in this AWS region. If null, port 80 serves plain HTTP, for tests."
  type        = string
  default     = null
}

variable "public_url" {
  description = "Base URL at which clients reach this region, such as https://us-east-stores.example.org."
  type        = string
  validation {
    condition     = can(regex("^https?://[^/\\s]+$", var.public_url))
    error_message = "public_url: https://NAME without a path."
  }
}

variable "client_cidrs" {
  description = "Networks that clients may connect from."
  type        = list(string)
  default     = ["0.0.0.0/0"]
  validation {
    condition     = alltrue([for c in var.client_cidrs : can(cidrhost(c, 0))])
    error_message = "client_cidrs: networks such as 0.0.0.0/0."
  }
}

variable "monitoring_cidrs" {
  description = <<-EOT
    Private networks from which Prometheus may scrape metrics: port 8081 on nodes, 8084 on the database. Each network
    needs a route to this region, such as a peering. If the list is empty, metrics can be read only on the machine
    itself.
  EOT
  type        = list(string)
  default     = []
  validation {
    condition = alltrue([
      for c in var.monitoring_cidrs : can(cidrhost(c, 0)) && try(tonumber(split("/", c)[1]) >= 8, false)
    ])
    error_message = "monitoring_cidrs: private networks such as 10.9.0.0/24; metrics are told without a key."
  }
}

variable "dns_zone" {
  description = <<-EOT
    Domain for which the nodes answer DNS queries. Use it with dns = "delegate" in the global module. If null, the nodes
    do not serve DNS.
  EOT
  type        = string
  default     = null
}

variable "nodes" {
  description = "Number of edge nodes, including the voter, and their machine size. See shortline plan."
  type = object({
    count         = optional(number, 3)
    instance_type = optional(string, "m7i.large")
    volume_gib    = optional(number, 30)
  })
  default = {}
  validation {
    condition     = var.nodes.count >= 2 && var.nodes.count <= 100 && var.nodes.count == floor(var.nodes.count)
    error_message = "nodes: count from 2, so that losing one is not losing the region, to 100."
  }
}

variable "database" {
  description = "PostgreSQL's machine, volume, backup retention and settings, such as shared_buffers = \"2GB\"."
  type = object({
    instance_type = optional(string, "r7i.large")
    volume_gib    = optional(number, 200)
    iops          = optional(number, 3000)
    throughput    = optional(number, 125)
    settings      = optional(map(string), {})
    backup_days   = optional(number, 14)
  })
  default = {}
  validation {
    condition = (
      var.database.volume_gib >= 20 &&
      var.database.iops >= 3000 &&
      var.database.iops <= 16000 &&
      var.database.throughput >= 125 &&
      var.database.throughput <= 1000
    )
    error_message = "database: volume_gib from 20, iops 3000 to 16000, throughput 125 to 1000 (gp3)."
  }
  validation {
    condition = alltrue([
      for k, v in var.database.settings : can(regex("^[a-z_]+$", k)) && can(regex("^[^,='\"\\n]+$", v))
    ])
    error_message = "database: settings have plain names, and values without commas, quotes and '='."
  }
  validation {
    condition     = var.database.backup_days >= 1 && var.database.backup_days <= 365
    error_message = "database: backup_days from 1 to 365."
  }
}

variable "redis" {
  description = <<-EOT
    Redis (ElastiCache in cluster mode): the node type, the number of masters, and the replicas per master. If null,
    there is no Redis, and store details come from the database.
  EOT
  type = object({
    node_type = optional(string, "cache.t4g.medium")
    masters   = optional(number, 3)
    replicas  = optional(number, 1)
  })
  default = {}
  validation {
    condition = (
      var.redis == null ||
      try(
        var.redis.masters >= 1 && var.redis.masters <= 500 && var.redis.replicas >= 1 && var.redis.replicas <= 5, false,
      )
    )
    error_message = "redis: masters from 1, replicas 1 to 5."
  }
}

variable "nat_per_zone" {
  description = <<-EOT
    Whether each zone has its own NAT gateway. If false, all zones share one. That is cheaper, but the gateway fails if
    its zone does.
  EOT
  type        = bool
  default     = true
}

variable "deletion_protection" {
  description = <<-EOT
    Protects the voter, the database's machine and the load balancer from deletion, even by Terraform. The destroy
    runbook sets it to false first.
  EOT
  type        = bool
  default     = true
}

variable "alarm_emails" {
  description = "Email addresses that receive alarms. Each recipient must confirm the subscription by email."
  type        = list(string)
  default     = []
  validation {
    condition     = alltrue([for a in var.alarm_emails : can(regex("^[^@\\s]+@[^@\\s]+$", a))])
    error_message = "alarm_emails: addresses such as ops@example.org."
  }
}

variable "log_days" {
  description = "Days to keep flow logs."
  type        = number
  default     = 30
  validation {
    condition     = contains([1, 3, 5, 7, 14, 30, 60, 90, 120, 150, 180, 365, 400, 545, 731], var.log_days)
    error_message = "log_days: one of what CloudWatch knows, such as 7, 30, 90, 365."
  }
}

variable "tags" {
  description = "Tags for all resources that support them."
  type        = map(string)
  default     = {}
}
