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
    condition     = try(var.topology[var.region].witness, false)
    error_message = "region: must be in topology, with witness = true."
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

variable "instance_profile" {
  description = "The witness's entry in the global module's node_profiles output."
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

variable "monitoring_cidrs" {
  description = <<-EOT
    Private networks from which Prometheus may scrape metrics on port 8081. Each network needs a route to the witness,
    such as a peering. If the list is empty, metrics can be read only on the machine itself.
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

variable "instance_type" {
  description = "EC2 instance type. A small one is enough, because a witness does very little work."
  type        = string
  default     = "t3.micro"
}

variable "deletion_protection" {
  description = "Protects the machine from deletion, even by Terraform. The destroy runbook sets it to false first."
  type        = bool
  default     = true
}

variable "tags" {
  description = "Tags for all resources that support them."
  type        = map(string)
  default     = {}
}
